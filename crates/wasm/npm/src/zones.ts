// `everview/zones` does nothing, since the engine includes the time zones. Programs of earlier releases import it.

export {};
