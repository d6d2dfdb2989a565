// The HTTP routes: the page's files, the user's name, and everything about a document except its content.

import { readFileSync } from 'node:fs';
import type { IncomingMessage, ServerResponse } from 'node:http';
import { pipeline } from 'node:stream/promises';
import { type ActorRef, refuse, withHeaders } from '@actor/core';
import { type Access, documentMaxBytes } from '../contract.ts';
import { createDocument, type Handles, isDocumentId } from './app.ts';
import { authenticate } from './guests.ts';
import { Document } from './protocol.ts';
import { saveVersion } from './versions.ts';

const policy = "default-src 'self'; img-src data:; style-src 'self' 'unsafe-inline'; frame-ancestors 'none'";

type Action = (document: ActorRef<typeof Document>, query: (name: string) => string) => Promise<unknown>;

/** The routes below `/api/documents/ID`. The protocol's schemas validate the query. */
const actions = new Map<string, Action>([
  ['GET ', ({ ask }) => ask.info()],
  ['DELETE ', ({ ask }) => ask.remove()],
  ['POST join', ({ ask }) => ask.join()],
  ['PUT title', ({ ask }, query) => ask.rename(query('title'))],
  ['PUT link', ({ ask }, query) => ask.shareLink(query('access') as Access)],
  ['PUT members', ({ ask }, query) => ask.share({ user: query('user'), access: query('access') as Access })],
]);

const loadFile = (path: URL, type: string) => ({ type, body: readFileSync(path) });

/** @param script - The code of the browser bundle. */
export function routes(handles: Handles, script: string) {
  const { documents, libraries } = handles;
  const files = new Map<string, { type: string; body: string | Buffer }>([
    ['/', loadFile(new URL('../../public/index.html', import.meta.url), 'text/html')],
    ['/style.css', loadFile(new URL('../../public/style.css', import.meta.url), 'text/css')],
    ['/quill.css', loadFile(new URL(import.meta.resolve('quill/dist/quill.snow.css')), 'text/css')],
    ['/page.js', { type: 'text/javascript', body: script }],
  ]);

  return async (request: IncomingMessage, response: ServerResponse): Promise<unknown> => {
    const { method, url, headers } = request;
    const { pathname, searchParams } = new URL(`http://host${url}`);
    const query = (name: string): string => searchParams.get(name) ?? '';
    const reply = (body: unknown) =>
      response.setHeader('content-type', 'application/json').end(JSON.stringify(body ?? null));
    response.setHeader('cache-control', 'no-store').setHeader('content-security-policy', policy);

    const file = files.get(pathname);
    if (file) return response.setHeader('content-type', `${file.type}; charset=utf-8`).end(file.body);
    if (!pathname.startsWith('/api/')) return response.writeHead(404).end();
    const subject = authenticate(headers.authorization?.replace(/^Bearer /, ''))?.subject;
    if (subject === undefined) return response.writeHead(401).end();
    if (method === 'GET' && pathname === '/api/me') return reply(subject);
    if (method === 'GET' && pathname === '/api/documents')
      return reply(await libraries.get(subject).ask.list(query('after').slice(0, 64) || undefined));

    const [, id = '', part = ''] = /^\/api\/documents\/([^/]+)\/?(.*)$/.exec(pathname) ?? [];
    if (!isDocumentId(id)) throw refuse(Document, 'missing');
    if (method === 'PUT' && part === '')
      return reply(await createDocument(handles, { id, owner: subject, title: query('title') }));
    const revision = query('revision').slice(0, 16);
    const document = withHeaders(documents.get(id), { subject, ...(revision && { revision }) });
    const action = actions.get(`${method} ${part}`);
    if (action) return reply(await action(document, query));
    if (method === 'PUT' && part === 'versions') {
      const outline = await readBody(request);
      const outcome = await saveVersion(document, query('key').slice(0, 64), outline);
      return outcome === 'invalid' ? response.writeHead(400).end() : reply(outcome);
    }
    if (method !== 'GET' || part !== 'versions') return response.writeHead(404).end();
    return sendParts(document.stream.version(query('id'))[Symbol.asyncIterator](), response);
  };
}

/** Returns no bytes if the body is larger than a document. */
async function readBody(request: AsyncIterable<Uint8Array>): Promise<Uint8Array> {
  const chunks: Uint8Array[] = [];
  let bytes = 0;
  for await (const chunk of request) if ((bytes += chunk.length) <= documentMaxBytes) chunks.push(chunk);
  // The copy has its own buffer, so a forged length can't read the memory of a buffer pool.
  return new Uint8Array(Buffer.concat(bytes <= documentMaxBytes ? chunks : []));
}

/** Reads the first part before it starts the response, so that a refusal still gets its status. */
async function sendParts(parts: AsyncIterator<Uint8Array>, response: ServerResponse): Promise<void> {
  const first = await parts.next();
  response.setHeader('content-type', 'application/octet-stream').write(first.value ?? '');
  await pipeline({ [Symbol.asyncIterator]: () => parts }, response);
}
