import { describe, expect, test } from 'vitest';

import { formatAddress, parseAddress } from '../../src/index.ts';

describe('node addresses', () => {
  test.each([
    ['127.0.0.1:8081', '127.0.0.1', 8081],
    ['localhost:1', 'localhost', 1],
    ['node-1.actors.internal:65535', 'node-1.actors.internal', 65_535],
    ['a_b:0', 'a_b', 0],
    ['[::1]:8081', '::1', 8081],
    ['[2001:db8::ff00:42:8329]:80', '2001:db8::ff00:42:8329', 80],
    ['[::ffff:10.0.0.1]:80', '::ffff:10.0.0.1', 80],
    ['[fe80::1%eth0]:80', 'fe80::1%eth0', 80],
    ['tcp://127.0.0.1:8081', '127.0.0.1', 8081],
    ['tcp://[::1]:8081/', '::1', 8081],
    ['[0:0:0:0:0:0:0:1]:8081', '::1', 8081],
    ['[2001:DB8::0:1%eth0]:80', '2001:db8::1%eth0', 80],
    ['tcp://Node-1.Example:80', 'node-1.example', 80],
    ['TCP://127.0.0.1:8081', '127.0.0.1', 8081],
    [' 127.0.0.1:8081\n', '127.0.0.1', 8081],
    ['\u00a0tcp://[::1]:8081/ ', '::1', 8081],
    [formatAddress({ host: ' node-1 ', port: 80 }), 'node-1', 80],
    [formatAddress({ host: ' ::1 ', port: 80 }), '::1', 80],
  ])('parseAddress accepts %s', (text, host, port) => {
    expect(parseAddress(text)).toEqual({ host, port });
  });

  test.each([
    '',
    'localhost',
    ':8081',
    'localhost:',
    'localhost:port',
    'localhost:65536',
    'localhost:-1',
    'localhost:1.5',
    'localhost:123456',
    '::1:8081',
    '[::1]',
    '[]:1',
    '[localhost]:1',
    '[beef]:1',
    '[:::]:1',
    '[1::2::3]:1',
    '[fe80::1%]:1',
    'host name:1',
    'tcp://host:1/path',
    'a:b@host:1',
    '127.0.0.1:80 81',
    '://host:1',
    'user@host:1',
    'host?x:1',
    'host#x:1',
  ])('parseAddress rejects "%s"', (text) => {
    expect(() => parseAddress(text, 'joinAddresses[0]')).toThrow(
      expect.objectContaining({
        code: 'ACTOR_CONFIG_INVALID',
        details: { path: 'joinAddresses[0]', value: text },
      }),
    );
  });

  test('parseAddress returns a parsed address unchanged, and parses a URL', () => {
    const address = { host: 'Node-1', port: 80 };
    expect(parseAddress(address)).toBe(address);
    expect(parseAddress(new URL('tcp://node-1:80') as never)).toEqual({ host: 'node-1', port: 80 });
  });

  test.each([[undefined], [null], [8080], [{ host: 'a' }], [{ port: 1 }], [Object.create(null)]])(
    'parseAddress names the cause when it is given %o',
    (value) => {
      expect(() => parseAddress(value as never)).toThrow(/^address: .+ is not an address; write host:port/);
    },
  );

  test.each([
    { host: '127.0.0.1', port: 1 },
    { host: '::1', port: 65_535 },
    { host: 'fe80::1%en-0_x', port: 1 },
    { host: 'some.name', port: 0 },
  ])('parseAddress reverses formatAddress for %o', (address) => {
    expect(parseAddress(formatAddress(address))).toEqual(address);
    expect(parseAddress(`tcp://${formatAddress(address)}`)).toEqual(address);
  });
});
