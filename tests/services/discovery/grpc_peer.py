"""A gRPC server, or with ADDRESS and AUTHORITY's file a client of it. The messages are plain bytes."""
import os
import queue
import sys
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

import grpc


def serve() -> None:
    server = grpc.server(ThreadPoolExecutor(4), [grpc.method_handlers_generic_handler("Words", {
        "Reverse": grpc.unary_unary_rpc_method_handler(lambda word, _: word[::-1]),
        "Shout": grpc.stream_stream_rpc_method_handler(lambda words, _: (word.upper() for word in words)),
        "Fail": grpc.unary_unary_rpc_method_handler(lambda _, call: call.abort(grpc.StatusCode.NOT_FOUND, "gone"))})])
    server.add_insecure_port(f"127.0.0.1:{os.environ['PORT0']}")
    server.start()
    server.wait_for_termination()


def call(address: str, authority: str) -> None:
    with grpc.secure_channel(address, grpc.ssl_channel_credentials(Path(authority).read_bytes())) as channel:
        print(len(channel.unary_unary("/Words/Reverse")(b"x" * 1000000, timeout=120)))
        words: queue.Queue[bytes] = queue.Queue()
        answers = channel.stream_stream("/Words/Shout")(iter(words.get, b""), timeout=120)
        for word in b"one", b"two":     # each answer must come while the request is still open
            words.put(word)
            print(next(answers).decode())
        words.put(b"")
        print(answers.code().name, channel.unary_unary("/Words/Fail").future(b"", timeout=120).code().name)


if __name__ == "__main__":
    if len(sys.argv) > 1:
        call(*sys.argv[1:])
    else:
        serve()
