import { lazy, Suspense } from "react";
import { ErrorBoundary } from "./error-boundary.tsx";
import { useLogin } from "./login.ts";
import { PublicPosts } from "./public-posts.tsx";
import { SignIn } from "./sign-in.tsx";

// Only this page imports the engine, so visitors never download it.
const MyPosts = lazy(() => import("./my-posts.tsx"));

export function Site() {
  const login = useLogin();
  const isWriting = location.pathname === "/write";
  return (
    <>
      <nav>
        <strong>Journal</strong>
        <a href="/" aria-current={!isWriting && "page"}>
          Read
        </a>
        <a href="/write" aria-current={isWriting && "page"}>
          Write
        </a>
      </nav>
      <main>
        <ErrorBoundary>
          <Suspense>{!isWriting ? <PublicPosts /> : login ? <MyPosts login={login} /> : <SignIn />}</Suspense>
        </ErrorBoundary>
      </main>
    </>
  );
}
