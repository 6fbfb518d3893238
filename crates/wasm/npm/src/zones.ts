// `everview/zones` does nothing, since the engine includes the time zones. The manual of 0.1.1 lets programs import it.

export {};
