// The autopilot's configs as typed values.

import { type BrokerLayers, brokerValue } from './effective.ts'
import { isTrue, numberOf } from './topic-config.ts'

export interface AutopilotConfig {
  readonly dataBrokers: number
  readonly expectedBrokers: number
  readonly replaceAfterMs: number
  readonly deployWindowMs: number
  readonly copyBytesPerSecond: number
}

/** Undefined if the autopilot is off. */
export function autopilotConfig(layers: BrokerLayers): AutopilotConfig | undefined {
  if (!isTrue(brokerValue('klamm.autopilot.enable', layers))) return undefined
  const number = (name: string): number => numberOf(brokerValue(name, layers) ?? '')
  return {
    dataBrokers: number('klamm.autopilot.data.brokers'),
    expectedBrokers: number('klamm.autopilot.expected.brokers'),
    replaceAfterMs: number('klamm.autopilot.replace.after.ms'),
    deployWindowMs: number('klamm.autopilot.deploy.window.ms'),
    copyBytesPerSecond: number('klamm.autopilot.copy.bytes.per.second'),
  }
}
