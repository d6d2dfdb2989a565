// Checks that every manifest names its source repository, or sets that field if a URL is given. npm rejects a
// package that is published with provenance unless the field matches the repository of the workflow.
import { folderOf, readManifests, writeManifest } from './manifests.mjs';

const root = process.cwd();
const [given] = process.argv.slice(2);
const { GITHUB_SERVER_URL: server, GITHUB_REPOSITORY: repository } = process.env;
const workflowUrl = server && repository ? `${server}/${repository}` : undefined;
const webUrl = (url) => url.replace(/^git\+/, '').replace(/(\.git|\/)$/, '');

function fail(message) {
  console.error(message);
  process.exit(1);
}

function set(url) {
  if (!/^https:\/\/[^/]+\/[^/]+\/[^/]+$/.test(url))
    fail(`Expected a repository URL such as https://github.com/OWNER/NAME, but got "${given}".`);
  for (const manifest of readManifests(root)) {
    const field = { type: 'git', url: `git+${url}.git`, directory: folderOf(manifest.name) };
    // The formatter expects this field after the licence.
    const entries = Object.entries(manifest)
      .filter(([key]) => key !== 'repository')
      .flatMap((entry) => (entry[0] === 'license' ? [entry, ['repository', field]] : [entry]));
    writeManifest(root, Object.fromEntries(entries));
  }
}

function problemOf({ name, repository: field }) {
  if (!field?.url) return [`${name} has no "repository.url"`];
  // npm compares the URLs case-sensitively.
  if (workflowUrl === undefined || webUrl(field.url) === workflowUrl) return [];
  return [`${name} names ${field.url}, but this workflow runs in ${workflowUrl}`];
}

if (given === undefined) {
  const problems = readManifests(root).flatMap(problemOf);
  if (problems.length > 0)
    fail(
      `Can't publish, because npm needs each package's repository to verify its provenance:\n  ${problems.join('\n  ')}\n` +
        `Run "node tools/release/repository.mjs ${workflowUrl ?? 'https://github.com/OWNER/NAME'}" and commit the result.`,
    );
} else set(webUrl(given));
