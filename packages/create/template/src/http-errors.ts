// Turns the error of a route into an HTTP response.

import { isActorError } from '@actor/core';
import { WorkflowError } from '@actor/workflow';
import type { ErrorHandler } from 'hono';
import { HTTPException } from 'hono/http-exception';

export const replyWithError: ErrorHandler = (error, c) => {
  if (error instanceof HTTPException) return error.getResponse();
  if (error instanceof WorkflowError) return c.json({ code: error.code }, 409);
  if (isActorError(error)) {
    const { code, details, refusal, outcome, retryable } = error;
    if (refusal) return c.json({ code, refusal: refusal.name, details }, 422);
    if (code === 'ACTOR_PAYLOAD_INVALID') return c.json({ code, why: details?.why }, 400);
    if (code === 'ACTOR_CONFIG_INVALID' && ['id', 'key'].includes(`${details?.path}`))
      return c.json({ code }, 400);
    if (code === 'ACTOR_KEY_REUSED') return c.json({ code }, 400);
    if (code === 'ACTOR_REPLY_EXPIRED') return c.json({ code }, 410);
    // The outcome `none` means that a retry is safe. With `unknown`, the request may have been applied.
    if (retryable && outcome === 'none') return c.json({ code, outcome }, 503, { 'retry-after': '1' });
    if (retryable) return c.json({ code, outcome }, 504);
  }
  console.error(error);
  return c.text('Internal Server Error', 500);
};
