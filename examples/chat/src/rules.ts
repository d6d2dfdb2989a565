// The values that page and server share. They are not in the contract, so that the page imports only types from there, and no Zod.

export const roomNames = ['lobby', 'ideas', 'random'] as const;
export type RoomName = (typeof roomNames)[number];
export const isRoomName = (name: string): name is RoomName => roomNames.some((one) => one === name);

export const textMaxLength = 500;
/** A room keeps so many lines, and forgets older ones. */
export const linesMax = 200;
/** A page gets so many lines at first, and with each step back. */
export const pageLines = 30;
/** Who types says so again within this time. */
export const typingMs = 4_000;

export const bot = 'Bot';
export const asksBot = (text: string): boolean => /(^|\s)@bot\b/i.test(text);

/** How often a room tells its pages that it is running. */
export const homeBeatMs = 1_000;
