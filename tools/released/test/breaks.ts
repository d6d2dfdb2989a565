// The programs of the latest release that don't work with the current packages, and the upgrade step that fixes each.

import { latestRelease } from '../programs.mjs';

/** The programs that fail, each with a part of its error. */
type Failures = Readonly<Record<string, string>>;

interface Break {
  /** Files that don't compile. A block of the manual is named after its module, such as `readme/counter`. */
  readonly compile?: Failures;
  /** Blocks of the manual that fail when they run, and tests, which are named `FILE > TITLE`. */
  readonly run?: Failures;
}

/** The breaks by release, and then by the heading of their step in `UPGRADING.md`. */
const breaksByRelease: Readonly<Record<string, Readonly<Record<string, Break>>>> = {
  '4187d223': {
    'Store state with durable()': {
      compile: { 'docs-reference-explicit-saves/block-1': "no exported member named 'entity'" },
      run: {
        'docs-reference-explicit-saves/block-1': "does not provide an export named 'entity'",
        'examples/chat/test/chat.slow.test.ts': 'entity is not a function',
      },
    },
    'Remove the upgrade methods from a custom store': {
      compile: { 'docs-reference-custom-stores/encrypted': "'isEnabled'" },
    },
    'Give a schema to everything that a gateway sends': {
      compile: {
        'projects/raft/src/gateway.ts': 'add needs a schema',
        'projects/raft-web-workflow/src/gateway.ts': 'add needs a schema',
        'projects/postgres-web/src/gateway.ts': 'add needs a schema',
        'projects/postgres-workflow/src/gateway.ts': 'add needs a schema',
      },
    },
    'Read an assigned object from the state': {
      run: {
        'examples/documents/test/sockets.slow.test.ts > a handler that throws sends nothing, closes its socket, and is the last to see that socket':
          "expected [ [], [ 'before' ] ]",
      },
    },
    'Say where the data is stored': {
      run: {
        'examples/counter/test/settled.slow.test.ts > after a partition, a node can get a reply and then lose its open asks as it rejoins':
          'raft.storage is missing',
        'examples/counter/test/settled.slow.test.ts > no ask fails once the cluster has settled after a partition':
          'raft.storage is missing',
        'examples/production/test/api.int.test.ts': 'raft.storage is missing',
      },
    },
    'Give a key to the calls of a step': {
      compile: { 'examples/chat/src/server/answer.ts': 'Expected 2 arguments' },
    },
    'List the errors that a test expects': {
      run: {
        'examples/documents/test/blobs.slow.test.ts > after a crash at any write, the entity has the whole old or new value, and soon no other part':
          'testCrashes',
        'examples/documents/test/sockets.slow.test.ts > a frame whose write is rejected reaches no socket':
          'list them in expectedErrors',
      },
    },
  },
};

export const breaks: Readonly<Record<string, Break>> = breaksByRelease[latestRelease()] ?? {};
