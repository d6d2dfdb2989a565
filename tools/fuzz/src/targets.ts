// The fuzz targets: every decoder of data from a peer, a client, a disk or a server.

import type { FuzzTarget } from './target.ts';
import { announcements } from './targets/announcements.ts';
import { channels } from './targets/channels.ts';
import { clients } from './targets/clients.ts';
import { consensus } from './targets/consensus.ts';
import { consul } from './targets/consul.ts';
import { answers, values } from './targets/discovery.ts';
import { envelopes } from './targets/envelopes.ts';
import { founding } from './targets/founding.ts';
import { frames } from './targets/frames.ts';
import { datagrams, gossip } from './targets/gossip.ts';
import { heartbeats } from './targets/heartbeats.ts';
import { hello } from './targets/hello.ts';
import { handshakes } from './targets/handshakes.ts';
import { inspections } from './targets/inspections.ts';
import { kept } from './targets/kept.ts';
import { loads } from './targets/loads.ts';
import { segments } from './targets/logs.ts';
import { packets } from './targets/packets.ts';
import { patches } from './targets/patches.ts';
import { payloads } from './targets/payloads.ts';
import { records } from './targets/records.ts';
import { replicas } from './targets/replicas.ts';
import { requests } from './targets/requests.ts';
import { shards } from './targets/shards.ts';
import { snapshots } from './targets/snapshots.ts';
import { states } from './targets/states.ts';
import { tables } from './targets/tables.ts';

export const targets: Readonly<Record<string, FuzzTarget>> = {
  hello,
  frames,
  packets,
  channels,
  handshakes,
  envelopes,
  payloads,
  heartbeats,
  announcements,
  gossip,
  datagrams,
  inspections,
  loads,
  consensus,
  requests,
  founding,
  replicas,
  shards,
  states,
  patches,
  kept,
  tables,
  segments,
  snapshots,
  records,
  answers,
  values,
  consul,
  clients,
};

export function targetOf(name: string): FuzzTarget {
  const target = targets[name];
  if (target !== undefined) return target;
  throw new Error(`Unknown decoder "${name}". Use one of: ${Object.keys(targets).join(', ')}.`);
}
