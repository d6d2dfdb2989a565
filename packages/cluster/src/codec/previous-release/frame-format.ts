// The conversion between the messages of one channel and the frames of the previous release.

export interface FrameFormat {
  /** Each format declares the part of the protocol's message type that it reads. */
  encode(message: never): Uint8Array;
  /** Returns a message that has yet to be validated. @throws {@link ActorError} ACTOR_BAD_FRAME */
  decode(frame: Uint8Array): unknown;
}

/** A message of `NodeRpc`. */
export type Call<Request, Reply> =
  | { readonly id: number; readonly request: Request }
  | { readonly id: number; readonly reply: Reply };
