export { connectChat, type OlderMessages } from './connect-chat.ts';
