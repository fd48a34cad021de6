// `cargo xtask bench features`: measures backups, erasure, the removal of a photo's location, orders and records, each
// at a usual size and at ten times that. tests/bench/README.md explains the result rows.

import { measureBackups } from "./features/backups.mjs";
import { measureErasure } from "./features/erasure.mjs";
import { measureOrders } from "./features/orders.mjs";
import { measurePhotos } from "./features/photos.mjs";
import { measureRecords } from "./features/records.mjs";
import { chosenParts } from "./support/figures.mjs";

const PARTS = {
  backups: measureBackups,
  erasure: measureErasure,
  photos: measurePhotos,
  orders: measureOrders,
  records: measureRecords,
};

for (const name of chosenParts(Object.keys(PARTS))) await PARTS[name]();
