// A request meter for tests that do not check request timings.

import { silentLogger } from '@klamm/base/env'
import { TestClock } from '@klamm/base/testing'
import { RequestMeter } from '../request-meter.ts'

export const unmetered = new RequestMeter({ clock: new TestClock(), log: silentLogger })
