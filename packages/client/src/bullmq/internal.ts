// @klamm/client/internal/bullmq: the parts of the backend that `klamm queue import` builds on. They
// are apart from the other internals, so that only that command loads them.

export { isDenial } from './errors.ts'
export { encoded, failureOf, newJobOf, parentOf, positive, schedulerOptions } from './job-json.ts'
export { Links } from './links.ts'
export { splitLast } from './names.ts'
export { Session } from './session.ts'
export { checkVersion } from './version.ts'
