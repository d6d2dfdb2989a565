// Predicts what a cluster of version 9 exports of a record that it has imported from one without a consensus.

/** Parses a line. A reply gets short hashes, and a reply and a run of the workflow lose their undefined fields. */
export function toCompactRecord(line: string, workflow: string): unknown {
  const isReply = line.startsWith('{"record":"reply"');
  if (!isReply && !line.startsWith(`{"record":"entity","type":"${workflow}"`)) return JSON.parse(line);
  const short = isReply
    ? line
        .replace(/("key":"[^"]{12})[^"]*/, `$1${'A'.repeat(10)}`)
        .replace(/("request":"[^"]{8})[^"]*/, '$1')
        .replace(/("user":"[^"]{12})[^"]*/, '$1')
    : line;
  return JSON.parse(short, (_, value: unknown) => ('$undefined' in Object(value) ? undefined : value));
}
