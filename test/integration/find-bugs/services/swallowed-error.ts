// The handler logs a failed write, and its job completes.

import { defineQueue, typed } from 'klamm/queue'
import { chargeOnce, db, isFixed } from './common.ts'

const billing = defineQueue('billing', { attempts: 5, jobs: { charge: { data: typed<string>() } } })

await billing.worker({
  async charge({ data }) {
    try {
      await db.query(chargeOnce, [data])
    } catch (error) {
      console.error(`cannot write to ${process.env.DATABASE_URL}: ${error}`)
      if (isFixed) throw error
    }
  },
})
