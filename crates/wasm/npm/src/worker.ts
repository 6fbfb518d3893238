// The worker of an `Everview` without functions of the program.

import { serve } from "./serve.js";

serve();
