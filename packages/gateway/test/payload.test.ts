import { expect, test } from 'vitest';
import { z } from 'zod';
import { parsePayload } from '../src/access/payload.ts';

test.each([false, true])(
  'the input stays as the client sent it if the schema mutates a nested value (tagged: %s)',
  (isTagged) => {
    const schema = z.any().transform((order) => ((order.lines[0].price *= 100), order));
    const order = (price: number) => ({ note: null, lines: [{ price }] });
    const parsed = parsePayload({ name: 'pay', payload: schema } as never, order(1), isTagged);
    expect(parsed).toStrictEqual({ input: order(1), output: order(100) });
  },
);

test.each(['text', [1, 2]])('an object tag around %j is rejected', (content) => {
  const parse = () => parsePayload({ name: 'pay', payload: z.any() } as never, { $object: content }, true);
  expect(parse).toThrow('it contains an invalid $object tag');
});
