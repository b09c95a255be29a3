package bmc

import (
	"fmt"
	"slices"
	"strings"
)

// bays are the drive slots of every host. The disk dN is in bay N.
var bays = []string{"1", "2", "3", "4", "5", "6"}

// DriveSerial returns the serial number of one of a host's disks, such as "d3".
func DriveSerial(host, disk string) string { return strings.ToUpper("LAB-" + host + "-" + disk) }

func (q *request) storageList() {
	q.collection("StorageCollection.StorageCollection", "Storage Collection", "RAID")
}

func (q *request) storage() {
	var drives []object
	for _, bay := range bays {
		drives = append(drives, link(below("Systems", q.model.system, "Storage", "RAID", "Drives", bay)))
	}
	q.resource("Storage.v1_9_0.Storage", "RAID", "RAID Controller", object{"Drives": drives})
}

func (q *request) drive() {
	bay := q.PathValue("bay")
	if !slices.Contains(bays, bay) {
		q.notFound()
		return
	}
	lit, _ := q.bmc.lights.Load(bay)
	q.resource("Drive.v1_11_0.Drive", bay, "Drive "+bay, object{"SerialNumber": DriveSerial(q.bmc.spec.Name, "d"+bay), "LocationIndicatorActive": lit == true,
		"Status":           object{"State": "Enabled", "Health": "OK"},
		"PhysicalLocation": object{"PartLocation": object{"ServiceLabel": fmt.Sprint("Bay ", bay)}}})
}

func (q *request) changeDrive() {
	var change struct{ LocationIndicatorActive bool }
	if q.body(&change) {
		q.bmc.lights.Store(q.PathValue("bay"), change.LocationIndicatorActive)
		q.done()
	}
}
