// The page: an ordinary `useChat` component.

import type { StoredMessage } from '@actor/ai';
import { connectChat } from '@actor/ai/client';
import { connect } from '@actor/client';
import { live } from '@actor/client/live';
import { useView } from '@actor/client/react';
import { Chat, useChat } from '@ai-sdk/react';
import {
  getToolName,
  isToolUIPart,
  lastAssistantMessageIsCompleteWithApprovalResponses,
  type UIMessage,
} from 'ai';
import { createRoot } from 'react-dom/client';
import type { Budget } from './budget.ts';

const query = new URLSearchParams(location.search);
const client = connect({ url: '/actors', token: query.get('user') ?? 'ada' });
const budget = client.ref<typeof Budget>('budget');
const chat = connectChat(Chat, client.ref('support', query.get('chat') ?? 'first'), {
  sendAutomaticallyWhen: lastAssistantMessageIsCompleteWithApprovalResponses,
});

function Agent() {
  const { messages, status, error, sendMessage, stop } = useChat({ chat });
  const { value: tokens, status: connection } = useView(live(budget).tokens());
  const isBusy = status === 'submitted' || status === 'streaming';
  return (
    <>
      <header>
        <b>Support agent</b>
        {connection === 'live' ? `${tokens} tokens left` : 'Connecting…'}
      </header>
      <main aria-busy={isBusy}>
        <div>
          {chat.hasOlder && <button onClick={() => void chat.loadOlder()}>Load older messages</button>}
          {(messages as StoredMessage[]).map(({ id, role, parts, ending }) => (
            <article key={id} className={role} data-ending={ending}>
              {parts.map((part, index) => (
                <Part key={index} part={part} isLatest={id === messages.at(-1)?.id} />
              ))}
            </article>
          ))}
        </div>
      </main>
      <output role="alert">{error?.message}</output>
      {error && <button onClick={() => void sendMessage()}>Retry</button>}
      <form action={(form) => void sendMessage({ text: form.get('question') as string })}>
        <input name="question" aria-label="Question" placeholder="Count to 200" maxLength={4_000} required />
        <button disabled={isBusy}>Send</button>
        <button type="button" hidden={!isBusy} onClick={() => void stop()}>
          Stop
        </button>
      </form>
    </>
  );
}

function Part({ part, isLatest }: { part: UIMessage['parts'][number]; isLatest: boolean }) {
  if (!isToolUIPart(part)) return part.type === 'text' && <p>{part.text}</p>;
  const outcome = typeof part.output === 'string' ? part.output : (part.errorText ?? part.state);
  return (
    <p>
      <code>{`${getToolName(part)} ${JSON.stringify(part.input)}: ${outcome}`}</code>
      {isLatest &&
        part.state === 'approval-requested' &&
        [true, false].map((approved) => (
          <button
            key={`${approved}`}
            onClick={() => void chat.addToolApprovalResponse({ id: part.approval.id, approved })}
          >
            {approved ? 'Approve' : 'Deny'}
          </button>
        ))}
    </p>
  );
}

createRoot(document.body).render(<Agent />);
