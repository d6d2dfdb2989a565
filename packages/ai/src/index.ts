export type { AttachmentOptions } from './attachments.ts';
export { chat, type ChatOptions, type Chats, type DurableChat } from './chat.ts';
export { durableModel, type ModelStepOptions } from './durable-model.ts';
export { durableTools, stepOf, type ToolStepOptions } from './durable-tools.ts';
export type { ChatMessages, ChatRequest, StoredMessage, ToolResponse, Transcript } from './transcript.ts';
export type { RedactionOptions } from './redaction.ts';
export type { Answer, Turn, TurnMessages } from './turn.ts';
