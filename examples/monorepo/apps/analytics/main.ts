// A second service that gets every review. Reviews wait for it while it is down.

import { startRatings } from './ratings.ts'

await startRatings(console.log)
console.log('analytics is running')
