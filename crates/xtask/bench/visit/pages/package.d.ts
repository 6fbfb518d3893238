// The package has no types until it is built.
declare module "everview";
