// The tutorial's shop, which may be borrowed from another checkout.
import * as shop from 'example-tickets/dist/app.js';

/** Hosts the shop on a node. Up to release a5a7a689, the example exports this function as `createApp`. */
export const hostShop: typeof shop.app = (shop as { createApp?: typeof shop.app }).createApp ?? shop.app;
