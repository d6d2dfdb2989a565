// The transport channels that Raft uses, and the priority lane of each. Heartbeats and votes never queue
// behind entries, and entries never queue behind snapshots.
import type { Channel, Lane, PluginContext } from '@actor/core/plugin';

type ChannelName = 'raft-founding' | 'raft' | 'raft-entries' | 'raft-calls' | 'raft-snapshots';

const channelLanes: Readonly<Record<ChannelName, Lane>> = {
  'raft-founding': 'control',
  raft: 'control',
  'raft-entries': 'user',
  'raft-calls': 'user',
  'raft-snapshots': 'bulk',
};

type Context = Pick<PluginContext, 'channel'>;

export const openChannel = (context: Context, name: ChannelName): Channel =>
  context.channel(name, channelLanes[name], { reachesRefusedNodes: name === 'raft-founding' });

/**
 * Opens all channels early, so that messages that arrive while the log is still loading are not reported as
 * unexpected.
 */
export function openChannels(context: Context): void {
  for (const name of Object.keys(channelLanes)) openChannel(context, name as ChannelName);
}
