// The messages of a room. Clients receive only the fields that these schemas list, so no player sees a rival's target.

import { protocol, stream, tell, view } from '@actor/core';
import { z } from 'zod';

const Point = z.object({ x: z.int(), y: z.int() });
const Comet = z.object({ name: z.string(), at: Point, tail: z.array(Point) });
const Scene = z.object({ tick: z.int(), comets: z.array(Comet), stars: z.array(Point) });
const Seat = z.object({ name: z.string(), score: z.int(), leavesAtMs: z.number().nullable() });
const Match = z.object({ seats: z.array(Seat), endsAtMs: z.number(), lastWinner: z.string().nullable() });

export type Scene = z.infer<typeof Scene>;
export type Match = z.infer<typeof Match>;

export const Room = protocol('room', {
  play: stream(z.void(), z.literal('connected')),
  steer: tell(Point),
  world: view(undefined, Scene),
  match: view(undefined, Match),
  tick: tell(),
});
