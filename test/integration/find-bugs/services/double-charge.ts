// The handler is not idempotent.

import { charge, chargeOnce, consumeOrders, db, isFixed } from './common.ts'

await consumeOrders(id => db.query(isFixed ? chargeOnce : charge, [id]))
