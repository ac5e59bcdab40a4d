// The worker. In production, its instances also store the jobs.

import { defaultBroker } from 'klamm'
import { startWorkers } from './handlers.ts'
import { logger } from './logging.ts'

const allowDevelopmentDirectory = process.env.NODE_ENV === 'development'
const broker = await defaultBroker({ allowDevelopmentDirectory })
broker.closeOnSignal()

// At the first start of a cluster, this waits for the other instances.
await broker.readyAfter(startWorkers)
logger.info('the worker is running')
