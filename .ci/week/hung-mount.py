"""Mounts a FUSE file system that takes requests and never answers. SIGKILL does not end its callers."""
import ctypes
import os
import struct
import sys

device = os.open("/dev/fuse", os.O_RDWR)
options = b"fd=%d,rootmode=40000,user_id=0,group_id=0,allow_other" % device
if ctypes.CDLL(None).mount(b"s3fs", sys.argv[1].encode(), b"fuse.s3fs", 0, options):
    sys.exit("cannot mount")

greeting, = struct.unpack_from("Q", os.read(device, 1 << 20), 8)
os.write(device, struct.pack("IiQIIIIHHI", 40, 0, greeting, 7, 22, 0, 0, 0, 0, 4096))
while True:
    os.read(device, 1 << 20)
