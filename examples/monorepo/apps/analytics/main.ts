// A second service that gets every review. Reviews wait for it while it is down.

import { defaultBroker } from 'klamm'
import { startRatings } from './ratings.ts'

const allowDevelopmentDirectory = process.env.NODE_ENV === 'development'
const broker = await defaultBroker({ allowDevelopmentDirectory })
broker.closeOnSignal()

await startRatings(console.log)
console.log('analytics is running')
