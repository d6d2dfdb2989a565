import { describe, expect, test } from 'vitest';
import { dns, type DnsOptions } from '../src/index.ts';
import { resolveSettings } from '../src/options.ts';
import { byAddress, bySrv, ScriptedResolver } from './scripted-resolver.ts';

const validationErrors = (options: object): unknown => {
  try {
    dns(options as DnsOptions);
  } catch (error) {
    return (error as { details: { faults: unknown } }).details.faults;
  }
  return [];
};

describe('options', () => {
  test('valid options get their defaults, and a trailing dot is removed from the name', () => {
    expect(resolveSettings({ ...bySrv, name: 'carts.example.' })).toMatchObject({
      question: { type: 'srv', name: 'carts.example' },
      timeoutMs: 2_000,
    });
    expect(resolveSettings(byAddress).question).toMatchObject({ families: [4, 6] });
    expect(resolveSettings({ ...byAddress, family: 6 }).question).toMatchObject({ families: [6] });
  });

  test.each([
    ['no type', { name: 'a' }, 'type'],
    ['a name with a space', { ...bySrv, name: 'a b' }, 'name'],
    ['an empty name', { ...bySrv, name: '' }, 'name'],
    ['no name', { type: 'srv' }, 'name'],
    ['a name with an empty label', { ...bySrv, name: 'a..b' }, 'name'],
    ['a name with a label that is too long', { ...bySrv, name: `${'a'.repeat(64)}.b` }, 'name'],
    ['a name that is too long', { ...bySrv, name: 'a.'.repeat(130) }, 'name'],
    ['a name that is not in its xn-- form', { ...bySrv, name: 'bücher.example' }, 'name'],
    ['an address in place of a name', { ...byAddress, name: '10.0.0.1' }, 'name'],
    ['an address with a trailing dot', { ...byAddress, name: '10.0.0.1.' }, 'name'],
    [
      'a port given as a string',
      { ...byAddress, port: '8081' },
      'port must be a whole number from 1 to 65535, not "8081"',
    ],
    ['a servers value that is not an array', { ...bySrv, servers: '10.0.0.1' }, 'servers'],
    ['a port for SRV records', { ...bySrv, port: 1 }, 'port'],
    ['a family for SRV records', { ...bySrv, family: 4 }, 'family'],
    ['no port for addresses', { type: 'address', name: 'a' }, 'port'],
    ['port 0', { ...byAddress, port: 0 }, 'port'],
    ['an unknown address family', { ...byAddress, family: 5 }, 'family'],
    ['a timeout longer than any timer', { ...bySrv, timeoutMs: 2 ** 31 }, 'timeoutMs'],
    ['an empty list of name servers', { ...bySrv, servers: [] }, 'servers'],
    ['a name server given by host name', { ...bySrv, servers: ['10.0.0.1', 'ns.example'] }, 'servers[1]'],
    ['a name server given by host name and port', { ...bySrv, servers: ['ns.example:53'] }, 'servers[0]'],
    ['a name server with an invalid port', { ...bySrv, servers: ['10.0.0.1:99999'] }, 'servers[0]'],
    [
      'servers combined with a custom resolver',
      { ...bySrv, servers: ['10.0.0.1'], resolver: new ScriptedResolver() },
      'servers',
    ],
  ])('%s is rejected with the path of the option', (_, options, path) => {
    expect(validationErrors(options)).toEqual([
      expect.toSatisfy((fault) => `${fault} `.startsWith(`discovery.${path} `)),
    ]);
  });

  test('whitespace around the name and the servers is ignored', () => {
    expect(resolveSettings({ ...bySrv, name: ' carts.example.\n' }).question.name).toBe('carts.example');
    expect(validationErrors({ ...bySrv, servers: [' 10.0.0.10:53\n'] })).toEqual([]);
  });

  test('missing options are reported as validation errors', () => {
    expect(validationErrors(undefined as unknown as object)).toHaveLength(2);
  });

  test('servers accepts IP addresses with or without a port', () => {
    const servers = ['10.0.0.10', '10.0.0.10:5353', 'fd00::a', '[fd00::a]', '[FD00::a]:53'];
    expect(validationErrors({ ...bySrv, servers })).toEqual([]);
  });

  test('one error lists every invalid option', () => {
    expect(() => dns({ ...byAddress, name: '', port: 0, timeoutMs: 0 })).toThrow(
      expect.objectContaining({
        code: 'ACTOR_CONFIG_INVALID',
        details: expect.objectContaining({
          faults: [expect.anything(), expect.anything(), expect.anything()],
        }),
      }),
    );
  });
});
