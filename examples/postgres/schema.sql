CREATE TABLE members (person text, project text, PRIMARY KEY (person, project));

CREATE TABLE issues (
  id serial PRIMARY KEY,
  project text NOT NULL,
  title text NOT NULL,
  points integer NOT NULL DEFAULT 0,
  internal_note text
);

INSERT INTO members VALUES ('ann', 'site'), ('bob', 'app');

INSERT INTO issues (project, title, points) VALUES
  ('site', 'Repair the search', 3),
  ('site', 'Add a dark theme', 5),
  ('app', 'Work offline', 8);
