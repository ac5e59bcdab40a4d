import { expect, onTestFinished, test, vi } from 'vitest'
import { localTimeNear } from './form-values.ts'

test.for([
  ['2027-10-31T02:45', '2027-10-31T00:30Z', '2027-10-31T00:45Z'],
  ['2027-10-31T02:45', '2027-10-31T01:30Z', '2027-10-31T01:45Z'],
  ['2027-10-30T12:00:05', '2027-10-31T01:30Z', '2027-10-30T10:00:05Z'],
] as const)('%s in Berlin, near %s, is %s', ([text, near, time]) => {
  vi.stubEnv('TZ', 'Europe/Berlin')
  onTestFinished(() => void vi.unstubAllEnvs())
  expect(localTimeNear(text, Date.parse(near))).toBe(Date.parse(time))
})
