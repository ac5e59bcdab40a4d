// Two instances can both find that an order has no charge.

import { charge, chargeOnce, consumeOrders, db, isFixed } from './common.ts'

await consumeOrders(async id => {
  const { rowCount } = await db.query('SELECT 1 FROM charges WHERE id = $1', [id])
  if (rowCount === 0) await db.query(isFixed ? chargeOnce : charge, [id])
})
