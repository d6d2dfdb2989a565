// Calls the HTTP routes as this tab's guest. The token is kept in sessionStorage, so each new tab is another user.

import { ownedDocumentsMax } from '../contract.ts';
import { byId } from './dom.ts';

const attemptsMax = 20;
const retryMs = 500;

export const token = sessionStorage.getItem('token') ?? crypto.randomUUID();
sessionStorage.setItem('token', token);

/** The server has answered, and repeating the request would get the same answer. */
export class RejectedError extends Error {}

/** Returns the response. While a node is unavailable, it repeats the request, so that must be safe. */
export async function request(
  method: string,
  path: string,
  query: Record<string, string> = {},
  attempts = attemptsMax,
): Promise<Response> {
  const response = await fetch(`/api/${path}?${new URLSearchParams(query).toString()}`, {
    method,
    headers: { authorization: `Bearer ${token}` },
    signal: AbortSignal.timeout(60_000),
  }).catch(() => undefined);
  if (response?.ok) return response;
  if (response?.status === 401) throw new RejectedError('Your session has expired. Reload the page.');
  if (response?.status === 422) {
    const { refusal } = (await response.json()) as { refusal: string };
    throw new RejectedError(refusals[refusal] ?? refusal);
  }
  if (response && response.status < 500)
    throw new RejectedError(`The request failed with ${response.status}.`);
  if (attempts <= 1) throw new Error('The server is unavailable. Try again in a moment.');
  await new Promise((resolve) => setTimeout(resolve, retryMs));
  return request(method, path, query, attempts - 1);
}

const refusals: Readonly<Record<string, string>> = {
  forbidden: 'You have no access to this document.',
  full: 'This document has too many members.',
  tooManyDocuments: `You own ${ownedDocumentsMax} documents, which is the limit. Delete one to make room.`,
  notFound: 'This version has been deleted.',
};

export const requestJson = async <T>(...args: Parameters<typeof request>): Promise<T> =>
  (await request(...args)).json() as Promise<T>;

export function showNotice(text: string): void {
  Object.assign(byId('notice'), { textContent: text, hidden: text === '' });
}

export const showError = (error: unknown): void => showNotice((error as Error).message);

export const me = await requestJson<string>('GET', 'me');
