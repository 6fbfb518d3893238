// `everview/zones`: gives the data of time zones to the engines of `init`, before or after it.

import { giveZones } from "./load.js";
import { text } from "./zonedata.js";

giveZones(text);
