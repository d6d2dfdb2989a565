// Calls the HTTP routes as this browser's guest, whose token is kept in localStorage. An address with `?guest=NAME`
// uses another token, so one browser can be several users.

import { ownedDocumentsMax, rejections } from '../contract.ts';

/** The start of this guest's keys in the browser's stores. */
export const guestKey = `guest:${encodeURIComponent(new URLSearchParams(location.search).get('guest') ?? '')}`;

export const token = localStorage.getItem(guestKey) ?? crypto.randomUUID();
localStorage.setItem(guestKey, token);

const silenceMaxMs = 15_000;
/** Buffers on the way hide the progress of an upload, so an upload gets the time that it takes at this rate. */
const uploadMinBytesPerMs = 10;
const retryMs = 1_000;

const refusals: Readonly<Record<string, string>> = {
  forbidden: rejections.forbidden.reason,
  missing: 'This document was deleted, or the link is wrong.',
  full: 'This document has too many members. Its owner can remove one to make room.',
  tooManyDocuments: `You own ${ownedDocumentsMax} documents, which is the limit. Delete one to make room.`,
  notFound: 'This version has been deleted.',
};

/** The server has refused the request. After any other error, the request may or may not have taken effect. */
export class RejectedError extends Error {
  readonly refusal: string;

  constructor(refusal: string) {
    super(refusals[refusal] ?? `The server rejected the request (${refusal}).`);
    this.refusal = refusal;
  }
}

/** Sends one request, and returns its response's body. It waits for as long as bytes keep arriving. */
export async function download(
  method: string,
  path: string,
  query: Record<string, string> = {},
  body?: Uint8Array,
): Promise<Blob> {
  const { status, response } = await new Promise<{ status: number; response: Blob }>((resolve) => {
    const call = Object.assign(new XMLHttpRequest(), { responseType: 'blob' });
    let timer = setTimeout(() => call.abort(), silenceMaxMs + (body?.length ?? 0) / uploadMinBytesPerMs);
    call.onprogress = () => {
      clearTimeout(timer);
      timer = setTimeout(() => call.abort(), silenceMaxMs);
    };
    call.onloadend = () => {
      clearTimeout(timer);
      resolve(call);
    };
    call.open(method, `/api/${path}?${new URLSearchParams(query).toString()}`);
    call.setRequestHeader('authorization', `Bearer ${token}`);
    call.send(body && new Uint8Array(body));
  });
  if (status === 200) return response;
  if (status === 422)
    throw new RejectedError((JSON.parse(await response.text()) as { refusal: string }).refusal);
  if (status === 400 || status === 401 || status === 413) throw new RejectedError(`status ${status}`);
  throw new Error(`The request got no answer (status ${status}).`);
}

export const request = async <T>(...args: Parameters<typeof download>): Promise<T> =>
  JSON.parse(await (await download(...args)).text()) as T;

export const pause = (ms: number): Promise<void> => new Promise((resolve) => setTimeout(resolve, ms));

/** Repeats a call until the server has answered it. The caller shows meanwhile that it is pending. */
export async function untilAnswered<T>(call: () => Promise<T>): Promise<T> {
  for (; ; await pause(retryMs))
    try {
      return await call();
    } catch (error) {
      if (error instanceof RejectedError) throw error;
    }
}

export const me = await untilAnswered(() => request<string>('GET', 'me'));
