import { expect, test } from 'vitest'
import { platformMarks } from './platform-marks.ts'

test.each([
  [{ IS_PULL_REQUEST: 'true', RENDER: 'true', CI: 'true' }, { preview: 'IS_PULL_REQUEST=true' }],
  [{ IS_PULL_REQUEST: 'true', CI: 'true' }, {}],
  [{ IS_PULL_REQUEST: 'false', RENDER_SERVICE_TYPE: 'web', HEROKU_PR_NUMBER: '' }, {}],
  [{ DYNO: 'web.1' }, {}],
  [{ DYNO: 'scheduler.1' }, {}],
  [{ DYNO: 'runner.1' }, {}],
  [{ DYNO: 'scheduler.4711' }, { oneOff: 'DYNO=scheduler.4711' }],
  [{ DYNO: 'release-12a34b56d-e78f9' }, { oneOff: 'DYNO=release-12a34b56d-e78f9' }],
  [{ DYNO: 'run-e78f9' }, { oneOff: 'DYNO=run-e78f9' }],
  [{ DYNO: 'run-jobs-12a34b56d-e78f9' }, {}],
  [{ DYNO: 'scheduler-12a34b56d-e78f9' }, {}],
  [{ RAILWAY_ENVIRONMENT_NAME: 'shop-pr-7' }, { preview: 'RAILWAY_ENVIRONMENT_NAME=shop-pr-7' }],
  [{ RAILWAY_ENVIRONMENT_NAME: 'gdpr-2' }, {}],
  [{ RELEASE_COMMAND: 'node migrate.js' }, {}],
  [
    { DYNO: 'release.42', HEROKU_PR_NUMBER: '7' },
    { preview: 'HEROKU_PR_NUMBER=7', oneOff: 'DYNO=release.42' },
  ],
])('the variables %j give the marks %j', (env, marks) => {
  expect(platformMarks(env)).toEqual(marks)
})
