import { useState } from "react";
import { HAS_TRIAL_USERS, signIn } from "./login.ts";

export function SignIn() {
  const [problem, setProblem] = useState("");
  const submit = (form: FormData) =>
    signIn(String(form.get("credential")).trim()).catch((error) => setProblem(error.message));
  return (
    <>
      <h1>Sign in</h1>
      <p className="note">
        {HAS_TRIAL_USERS
          ? "In development, any name will do, unless you use an access file."
          : "The owner of this site can give you a key."}
      </p>
      <form action={submit}>
        <label>
          {HAS_TRIAL_USERS ? "Name or key" : "Key"}
          <input
            name="credential"
            type={HAS_TRIAL_USERS ? "text" : "password"}
            autoComplete={HAS_TRIAL_USERS ? "off" : "current-password"}
            required
          />
        </label>
        {problem && <p role="alert">{problem}</p>}
        <button type="submit">Sign in</button>
      </form>
    </>
  );
}
