// A worker that has lost its job still writes, and takes an order back to an earlier status.

import { defineQueue, typed } from 'klamm/queue'
import { db, isFixed } from './common.ts'

const billing = defineQueue('billing', { attempts: 5, jobs: { charge: { data: typed<string>() } } })
const onConflict = isFixed ? 'NOTHING' : "UPDATE SET status = 'pending'"
const begin = `INSERT INTO orders VALUES ($1, 'pending') ON CONFLICT (id) DO ${onConflict}`

await billing.worker({
  async charge({ data }, { step }) {
    await step.run('begin', async () => void (await db.query(begin, [data])))
    await step.run('end', async () => {
      await db.query("UPDATE orders SET status = 'paid' WHERE id = $1", [data])
    })
  },
})
