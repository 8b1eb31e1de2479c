#!/bin/sh
# Ordinary work in the runtime that the input names. It prints "NAME works".
set -eu
read -r runtime < input || true
case $runtime in
    make)
        printf 'int main(void) { return 0; }\n' > hello.c
        printf 'all: hello\n\t./hello\n\tmkdir -p out && cp -p hello out/ && tar -cf out.tar out && rm -r out && tar -xpf out.tar\n' > Makefile
        make -j2 >&2
        out/hello
        touch -d 2001-02-03 out/hello
        [ "$(date -r out/hello +%F)" = 2001-02-03 ]
        timeout 0.1 sleep 100 || [ $? = 124 ]
        ;;
    python)
        cat > work.py << 'END'
import multiprocessing, os, socket, subprocess, threading
if __name__ == "__main__":
    barrier = threading.Barrier(300)
    threads = [threading.Thread(target=barrier.wait) for _ in range(300)]
    for thread in threads: thread.start()
    for thread in threads: thread.join()
    for method in "fork", "forkserver":
        with multiprocessing.get_context(method).Pool(2) as pool:
            assert pool.map(abs, [-1, -2]) == [1, 2]
    child = subprocess.Popen(["sleep", "100"], start_new_session=True)
    os.killpg(child.pid, 15)
    assert child.wait() == -15
    with socket.create_server(("127.0.0.1", 0)) as server:
        socket.create_connection(("localhost", server.getsockname()[1])).close()
END
        /usr/bin/python3 work.py
        ;;
    node)
        node -e '
            let sum = 0;
            for (let n = 0; n < 1e7; n++) sum += n;
            require("fs").writeFileSync(require("os").tmpdir() + "/sum", require("child_process").execSync("echo " + sum));
            const server = require("http").createServer((_, response) => response.end("ok")).listen(0, "127.0.0.1", () =>
                require("http").get("http://127.0.0.1:" + server.address().port, () => process.exit(0)));
            process.exitCode = 1;'
        ;;
    java)
        cat > Work.java << 'END'
public class Work {
    public static void main(String[] arguments) throws Exception {
        java.io.File.createTempFile("work", null);
        new java.security.SecureRandom().nextInt();
        System.exit(new ProcessBuilder("true").start().waitFor());
    }
}
END
        java -Djava.io.tmpdir="$TMPDIR" Work.java
        ;;
    *) exit 65 ;;
esac
echo "$runtime works"
