// The build puts this object in place of `globalThis` where a bundled library would store its state
// in the application's global object.

export const libraryGlobals: Record<string, unknown> = {}
