/**
 * The id of the user for whom rows, events and unsent commands are kept: in IndexedDB, or with Node.js in a folder.
 */
export type Keep = string | { user: string; folder?: string | undefined };
