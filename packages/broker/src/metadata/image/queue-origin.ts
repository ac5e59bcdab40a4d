// Keeps the copy of a queue's topic from being a queue. A tool such as MirrorMaker copies records
// and configs, but not the state of the jobs, so completed and cancelled ones would run.

import { isTrue, nameOf } from '../../config/topic-config.ts'
import type { MetadataImage } from './image.ts'

type Values = ReadonlyMap<string, string>

const origin = 'klamm.queue.origin'
const queueGroup = 'klamm.queue.group'
const store = 'klamm.queue.store'
const scheduleTarget = 'klamm.schedule.target'
/** The configs that a copy does not get. */
const ofQueues = /^klamm\.(queue\.(?!origin$)|schedule\.)/

/** The configs that a topic reports. The origin is not stored, so older queues have it too. */
export function reportedConfigs(image: MetadataImage, topic: string): Values {
  const values = image.configs.of('topic', topic)
  const queue = nameOf(values.get(scheduleTarget)) ?? topic
  const isOfStore = isTrue(image.configs.of('topic', queue).get(store))
  if (!isOfStore) return values
  return new Map([...values, [origin, image.topics.byName(topic)?.id ?? '']])
}

/** The configs to store for a topic that is given `values`. */
export function acceptedConfigs(image: MetadataImage, topic: string, values: Values) {
  const accepted = new Map(values)
  const before = image.configs.of('topic', topic)
  // A tool writes back the configs that it has read, and must not change a queue by that.
  const isQueue = [queueGroup, scheduleTarget].some(name => nameOf(before.get(name)))
  if (isQueue || nameOf(values.get(origin)) === undefined) accepted.delete(origin)
  else for (const name of values.keys()) if (ofQueues.test(name)) accepted.delete(name)
  return accepted
}
