/**
 * The id of the user for whom rows, events and unsent commands are stored: in IndexedDB, or with Node.js in a folder.
 */
export type Keep = string | { user: string; folder?: string | undefined };
