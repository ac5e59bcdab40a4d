// Converts between the value of a queue's setting and the fields of its form. The client checks the
// values, and parses durations.

import type { Limits, QueueSettings } from '../../../src/api/queues.ts'
import { exact } from '../../lib/form-values.ts'

export interface SettingForm {
  /** The text of each field, by its label. Takes the values of its own settings. */
  readonly fields: (value: never) => Readonly<Record<string, string>>
  readonly value: (...texts: string[]) => unknown
  readonly hint?: string
}

/** Other text is sent as it is, so that the error can quote it. */
const numeric = (text: string): number | string => (/^\d*\.?\d+$/.test(text) ? Number(text) : text)

export const numberForm: SettingForm = {
  fields: (value: number) => ({ Number: `${value}` }),
  value: numeric,
}

export const partitionsForm: SettingForm = {
  ...numberForm,
  hint: 'Partitions can be added, but never removed.',
}

export const retentionForm: SettingForm = {
  fields: (ms: number) => ({ Duration: exact(ms) }),
  value: text => (/^(?:0|none)$/i.test(text) ? 0 : text),
  hint: 'Such as 12h, 30d or none. What is older is deleted.',
}

export const limitForm: SettingForm = {
  fields: (limit: Limits['concurrency']) => ({ Jobs: `${limit || ''}` }),
  value: text => numeric(text) || false,
  hint: 'Empty means no limit.',
}

export const rateForm: SettingForm = {
  fields: (rate: Limits['limiter']) => ({
    'Jobs per period': rate ? `${rate.max}` : '',
    Period: rate ? exact(rate.duration) : '1s',
  }),
  value: (max, duration) => (numeric(max) ? { max: numeric(max), duration } : false),
  hint: 'A period is such as 1s or 5m. Without a number of jobs, there is no limit.',
}

export const backoffForm: SettingForm = {
  fields(backoff: QueueSettings['backoff']) {
    const { delay, maxDelay, jitter = 0 } = backoff || {}
    return { 'First delay': exact(delay), 'Longest delay': exact(maxDelay), Jitter: `${jitter}` }
  },
  value: (delay, maxDelay, jitter) =>
    delay !== '' && {
      ...(maxDelay === '' ? { type: 'fixed' } : { type: 'exponential', maxDelay }),
      ...{ delay, jitter: numeric(jitter) || 0 },
    },
  hint: 'The delay, such as 2s, doubles up to the longest, if there is one. Empty means none.',
}
