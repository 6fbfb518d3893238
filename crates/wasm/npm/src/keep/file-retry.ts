// Windows refuses to replace a file while another process has it open, such as a reader or a virus scanner.

const MAX_ATTEMPTS = 20;
const BACKOFF_MS = 50;

/** Runs an operation on a file, and repeats it for about a second while the file is in use. */
export async function retryWhileBusy(operation: () => void | Promise<void>): Promise<void> {
  for (let attempt = 1; ; attempt++) {
    try {
      return await operation();
    } catch (error) {
      const { code } = error as { code?: string };
      if (attempt === MAX_ATTEMPTS || (code !== "EPERM" && code !== "EBUSY")) throw error;
      await new Promise((resume) => setTimeout(resume, BACKOFF_MS));
    }
  }
}
