import { exercise } from "./exercise.js";

exercise().then(postMessage);
