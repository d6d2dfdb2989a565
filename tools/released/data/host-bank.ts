// Hosts every part of the application `bank` on one store.

import type { ClusterManager } from '@actor/cluster';
import type { StateStoreFactory } from '@actor/core';
import { type Environment, install } from './application.ts';
import { installBookings } from './bookings.ts';
import { installMeters } from './meters.ts';
import { installOrders } from './orders.ts';
import { installPurchases } from './purchases.ts';
import { installTrips } from './trips.ts';
import { installWallets } from './wallets.ts';

const parts = [install, installOrders, installPurchases, installMeters, installTrips, installBookings];

export function hostBank(cluster: ClusterManager, store: StateStoreFactory, environment: Environment): void {
  for (const part of parts) part(cluster, store, environment);
  installWallets(cluster, store, environment, store);
}
