// Who this tab is, and its one connection. The pass is in sessionStorage, so that each new tab can be another person.

import { connect } from '@actor/client';
import { byId } from './dom.ts';

async function signIn(triesLeft = 10): Promise<{ readonly token: string; readonly subject: string }> {
  const headers = { authorization: `Bearer ${sessionStorage.getItem('pass')}` };
  try {
    return await (
      await fetch('/guest', { method: 'POST', headers, signal: AbortSignal.timeout(5_000) })
    ).json();
  } catch (error) {
    if (triesLeft === 0) throw error;
    await new Promise((resolve) => setTimeout(resolve, 500));
    return signIn(triesLeft - 1);
  }
}

const { token, subject } = await signIn();
sessionStorage.setItem('pass', token);

export const me = subject;
export const client = connect({ url: '/actors', token, subject, onError });

/** The client keeps reconnecting by itself, and reports it when several attempts in a row have failed. */
function onError(error: unknown): void {
  console.warn(error);
  const { lastError } = client;
  if (lastError) Object.assign(byId('connection-error'), { textContent: lastError.message, hidden: false });
}

/** For streams that begin anew with the same payload, wherever their actor is by then. */
export const forever = { resume: () => undefined, resumeTimeoutMs: Infinity };
