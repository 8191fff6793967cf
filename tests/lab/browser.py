"""What Chromium needs when it shares a network namespace with the host side of containers."""

# Chromium ends its open requests with ERR_NETWORK_CHANGED when any address comes or goes, and the interface of each
# container gets a link-local one. Run this shell line before the browser starts, and only in a test's own namespace.
NO_LINK_LOCAL_ADDRESSES = "echo 1 >/proc/sys/net/ipv6/conf/all/addr_gen_mode && ip -6 address flush scope link"
