// The two ends of an album: phones that are lighter than Chromium, and a web application. crowd.py starts both.
//
//     node crowd.js serve FOLDER PORT
//     node crowd.js request < JOB          one line of JSON, as `Crowd.start` writes it. Runs until its input ends
const crypto = require("node:crypto")
const {once} = require("node:events")
const fs = require("node:fs")
const http = require("node:http")
const http2 = require("node:http2")
const readline = require("node:readline")
const tls = require("node:tls")

// Serves the files of a folder, an event stream at /events, and a download without an end at /endless.
function serve(folder, port) {
    const files = new Map(fs.readdirSync(folder).map(name => [`/${name}`, fs.readFileSync(`${folder}/${name}`)]))
    const block = Buffer.alloc(65536)
    const server = http.createServer((request, response) => {
        const path = request.url === "/" ? "/index.html" : request.url
        if (path === "/events") {
            response.writeHead(200, {"content-type": "text/event-stream"}).write("data: first\n\n")
        } else if (path === "/endless") {
            response.writeHead(200, {"content-length": 2 ** 40}).on("drain", () => response.write(block)).write(block)
        } else if (files.has(path)) {
            const type = path.endsWith(".html") ? "text/html" : "image/png"
            response.writeHead(200, {"content-type": type, "content-length": files.get(path).length}).end(files.get(path))
        } else {
            response.writeHead(404).end()
        }
    })
    server.keepAliveTimeout = 0
    server.listen({port, host: "0.0.0.0", backlog: 4096}, () => console.log("ready"))
}

// Opens a phone's HTTP/2 connection, and returns it once the server has acknowledged its settings.
async function connect(job, phone) {
    const socket = {host: job.server, port: job.port, localAddress: phone.address, servername: job.host, ca: job.root}
    const createConnection = () => tls.connect({...socket, ALPNProtocols: ["h2"]})
    const session = http2.connect(`https://${job.host}:${job.port}`, {createConnection, maxSessionMemory: 1000})
    session.on("error", error => console.error(error.message))
    // Chromium's window.
    session.on("connect", () => session.setLocalWindowSize(15 << 20))
    await once(session, "localSettings")
    return session
}

// Each phone has one connection, and sends all its requests at once. A request has a path, and the SHA-256 of the body unless
// the body is not to be read. Each line of input is answered with the number of requests that had each outcome so far.
async function request(job, input) {
    const outcomes = {}
    const began = performance.now()
    let seconds = 0
    input.on("line", () => console.log(JSON.stringify({outcomes, seconds}))).on("close", () => process.exit())

    // Caddy closes a connection whose settings it has not read within 2 s. With little processor time, the requests of the first
    // phones would keep it busy for longer.
    const sessions = await Promise.all(job.phones.map(phone => connect(job, phone)))
    for (const [index, session] of sessions.entries()) {
        for (const [path, expected] of job.requests) {
            const stream = session.request({":path": path, ...job.phones[index].headers})
            let isCounted = false
            const count = outcome => {
                if (isCounted) return
                isCounted = true
                outcomes[outcome] = (outcomes[outcome] ?? 0) + 1
                seconds = (performance.now() - began) / 1000
            }
            stream.on("error", error => count(error.code)).on("close", () => count("closed"))
            stream.on("response", ({":status": status}) => {
                if (status !== 200) return count(status), stream.resume()
                if (!expected) return count("open")
                const hash = crypto.createHash("sha256")
                stream.on("data", bytes => hash.update(bytes)).on("end", () => count(hash.digest("hex") === expected ? "whole" : "cut"))
            })
        }
    }
}

if (process.argv[2] === "serve") {
    serve(process.argv[3], Number(process.argv[4]))
} else {
    const input = readline.createInterface({input: process.stdin})
    input.once("line", line => request(JSON.parse(line), input))
}
