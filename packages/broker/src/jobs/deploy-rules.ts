// The rules that `checkDeploy` applies outside a broker.

export { awaitsHandler, type Subscribers, verdictOn } from './rules/subscribers.ts'
export { schedulerTicks } from './serving/store-rules.ts'
export { eventOf } from './subscriptions/fetched-events.ts'
