// Creates errors that carry all the data at hand, as the error of an HTTP client does.
export function failure(site, ...data) {
  const request = { authorization: 'MARK_FIELD', data: JSON.stringify(data) };
  const inner = Object.assign(new Error('connect failed'), { request });
  const cause = new AggregateError([inner, { request }], 'all addresses failed');
  const error = new Error('MARK_MESSAGE', { cause });
  return Object.assign(error, { code: `failed-in-${site}`, request, toJSON: () => ({ request }) });
}
export function fail(site, ...data) {
  throw failure(site, ...data);
}
