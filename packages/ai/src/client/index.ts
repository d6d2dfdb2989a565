export { connectChat } from './connect-chat.ts';
