// @klamm/client/internal/bullmq: the parts of the backend that `klamm queue import` and the preload
// build on. They are apart from the other internals, so that only those load them.

export { isDenial } from './errors.ts'
export { lazyFactory } from './factories.ts'
export { encoded, failureOf, newJobOf, parentOf, positive, schedulerOptions } from './job-json.ts'
export { Links } from './links.ts'
export { klammNameOf, splitLast } from './names.ts'
export { Session } from './session.ts'
export { checkVersion, isSupported } from './version.ts'
